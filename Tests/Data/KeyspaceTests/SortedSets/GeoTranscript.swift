// Recorded from Redis 7.0.15. A blank stands for each line end of a reply.

let geoTranscript = """
    GEOADD g 13.405 52.52 berlin 13.0645 52.3906 potsdam 9.9937 53.5511 hamburg => :3
    GEOADD g 179.99 -16.8 east -179.99 -16.8 west 15.63 78.22 north -58.38 -34.6 south => :4
    GEOADD g NX CH 0 0 berlin 180 85.05112878 corner => :1
    GEOADD g XX CH 13.06 52.39 potsdam 0 0 none => :1
    GEOADD g NX XX 0 0 a => -ERR syntax error
    GEOADD g 0 0 a 181 0.5 b => -ERR invalid longitude,latitude pair 181.000000,0.500000
    GEOADD g 0 -inf a => -ERR invalid longitude,latitude pair 0.000000,-inf
    GEOADD g 0 0 a 1 => -ERR syntax error
    ZMSCORE g berlin corner a => *3 $16 3673983950397063 $17 13510798882111488 $-1
    GEOPOS g berlin none => *2 *2 $20 13.40500205755233765 $20 52.51999907056681138 *-1
    GEOPOS g south corner => *2 *2 $21 -58.37999850511550903 $21 -34.59999953633954561 *2 $3 \
    180 $19 85.0511287799999991
    GEOHASH g berlin south none corner => *4 $11 u33dc0cppj0 $11 69y7pt2brk0 $-1 $11 \
    bp05b5048p0
    GEODIST g berlin hamburg => $11 255322.4610
    GEODIST g east west KM => $6 2.1300
    GEODIST g north south mi => $9 8337.5621
    GEODIST g berlin berlin ft => $6 0.0000
    GEODIST g berlin none => $-1
    GEODIST g berlin potsdam yd => -ERR unsupported unit provided. please use M, KM, FT, MI
    ZADD odd -1 a inf b 1e19 c 0.5 d => :4
    GEOHASH odd a b c d => *4 $11 bp05b5048p0 $11 00bh0hbj200 $11 bp05b5048p0 $11 00bh0hbj200
    GEORADIUS g 13 52 300 km => *3 $7 potsdam $6 berlin $7 hamburg
    GEORADIUS g 13 52 300 km DESC WITHDIST => *3 *2 $7 hamburg $8 265.8190 *2 $6 berlin $7 \
    64.0732 *2 $7 potsdam $7 43.5708
    GEORADIUS_RO g 13 52 300 km COUNT 1 WITHCOORD WITHHASH WITHDIST => *1 *4 $7 potsdam $7 \
    43.5708 :3673911202676816 *2 $20 13.06000024080276489 $20 52.39000082646779788
    GEORADIUS g 0 0 inf m => *7 $7 potsdam $6 berlin $7 hamburg $5 north $4 east $4 west $5 \
    south
    GEORADIUS g 0 0 9000 km COUNT 2 ANY => *2 $7 potsdam $6 berlin
    GEORADIUS g -100 84 1800 km => *1 $5 north
    GEORADIUS g 13 52 -1 km => -ERR radius cannot be negative
    GEORADIUS g 13 52 1 km ANY => -ERR the ANY argument requires COUNT argument
    GEORADIUS g 13 52 1 km COUNT 0 => -ERR COUNT must be > 0
    GEORADIUS g 13 52 1 km STORE d WITHDIST => -ERR STORE option in GEORADIUS is not \
    compatible with WITHDIST, WITHHASH and WITHCOORD options
    GEORADIUS_RO g 13 52 1 km STORE d => -ERR syntax error
    GEORADIUSBYMEMBER g east 5 km ASC => *2 $4 east $4 west
    GEORADIUSBYMEMBER_RO g berlin 0 m => *1 $6 berlin
    GEORADIUSBYMEMBER g none 5 km => -ERR could not decode requested zset member
    GEORADIUSBYMEMBER none a x y => *0
    GEOSEARCH g FROMMEMBER berlin BYBOX 470 100 km ASC => *2 $6 berlin $7 potsdam
    GEOSEARCH g FROMMEMBER berlin BYBOX 470 240 km ASC => *3 $6 berlin $7 potsdam $7 hamburg
    GEOSEARCH g FROMMEMBER berlin BYBOX 440 240 km ASC => *2 $6 berlin $7 potsdam
    GEOSEARCH g FROMLONLAT 13 52 FROMMEMBER berlin BYRADIUS 1 m => -ERR syntax error
    GEOSEARCH g FROMLONLAT 13 52 BYRADIUS 1 m BYBOX 1 1 m => -ERR syntax error
    GeoSearch g FROMLONLAT 13 52 ASC WITHDIST => -ERR exactly one of BYRADIUS and BYBOX can be \
    specified for GeoSearch
    GEOSEARCH g BYBOX 1 1 m ASC WITHDIST => -ERR exactly one of FROMMEMBER or FROMLONLAT can \
    be specified for GEOSEARCH
    GEOSEARCH g FROMMEMBER berlin BYBOX 1 x m => -ERR need numeric height
    GEOSEARCH none FROMMEMBER a BYRADIUS 1 m => *0
    GEORADIUS g 13 52 100 km STORE d => :2
    ZRANGE d 0 -1 WITHSCORES => *4 $7 potsdam $16 3673911202676816 $6 berlin $16 \
    3673983950397063
    GEOSEARCHSTORE d d FROMMEMBER berlin BYRADIUS 30 km STOREDIST => :2
    ZCOUNT d 27 28 => :1
    GEOSEARCHSTORE d none FROMLONLAT 0 0 BYRADIUS 1 m => :0
    EXISTS d => :0
    HELLO 3
    GEOPOS g berlin none => *2 *2 ,13.40500205755233765 ,52.51999907056681138 _
    GEODIST g berlin potsdam km => $7 27.4933
    """
