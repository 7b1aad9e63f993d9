extension CommandFamily {
    package static let geo = CommandFamily(
        "geo", key: "geo",
        pools: [
            // Two members hardly ever get the same point. Redis sorts equal distances in no fixed
            // order if `COUNT` cuts the result.
            "point": """
            12: 13.<0..99999> 52.<0..99999> | 6: <-179..179>.<0..9999> <-84..84>.<0..9999>
            | 2: (179 | -179).<9000..9999> (85.0 | -85.0 | 0.)<0..499> | <oddPoint>
            """,
            "oddPoint": "(180 | -180) <-84..84>.<0..999> | 181 0 | 0 -85.06 | x 0 | 1e30 inf",
            "unit": "8: km | 2: m | 2: MI | 2: ft | yd",
            "length": "8: <0..120> | 4: <100..25000> | 2: <0..9>.<0..99> | 0 | -1 | inf | x",
            "order": "[ASC | DESC] [COUNT <count> [ANY]]",
            "details": "[WITHDIST] [WITHHASH] [WITHCOORD]",
            "store": "(STORE <key> | STOREDIST <key:zset>)",
            "area": """
            (FROMMEMBER <member> | FROMLONLAT <point>)
            (BYRADIUS <length> <unit> | BYBOX <length> <length> <unit>)
            """,
        ],
        rows: [
            "8: geoadd <key> {<point> <member>}",
            "geoadd <key> {13.<0..99999> 52.<0..99999> m<0..300>}150",
            "2: geoadd <key> [NX | XX] [CH] {<point> <member>}",
            "geodist <key> <member> <member> [<unit>]",
            "geohash <key> [{<member>}]",
            "geopos <key> [{<member>}]",
            "georadius <key> <point> <length> <unit> <order> (<details> | <store>)",
            "georadius_ro <key> <point> <length> <unit> <order> <details>",
            "georadiusbymember <key> <member> <length> <unit> <order> (<details> | <store>)",
            "georadiusbymember_ro <key> <member> <length> <unit> <order> <details>",
            "4: geosearch <key> <area> <order> <details>",
            "geosearchstore <key> <key> <area> <order>",
            "geosearchstore <key:zset> <key> <area> <order> STOREDIST",
        ])
}
