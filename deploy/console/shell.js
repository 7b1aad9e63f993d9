// Requests as command lines, for the console and for /docs.

/** One word of a POSIX shell. */
export const quoted = (text) =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;

/** The words of an option, or none without a value. */
export const option = (name, value) => (value ? [name, value] : []);

/** The command names the token by a variable, so that it can be shared. `body` is JSON text. */
export function curl({ method, url, headers, body }, hasToken) {
  return [
    `curl -sN ${method === "GET" ? "" : `-X ${method} `}${quoted(url)}`,
    hasToken && '-H "Authorization: Bearer $EMBER_TOKEN"',
    ...Object.entries(headers).map(([name, value]) => `-H ${quoted(`${name}: ${value}`)}`),
    body && `--json ${quoted(body.replace(/\s*\n\s*/g, " "))}`,
  ]
    .filter(Boolean)
    .join(" \\\n  ");
}
