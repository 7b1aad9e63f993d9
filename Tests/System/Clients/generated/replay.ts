// Makes the calls in a file with the generated client. See `call_for` in replaying.py.

import * as generated from "./ember-client";

declare const process: { argv: string[] };
declare const Buffer: { from(bytes: ArrayBuffer): { toString(encoding: "hex"): string } };
declare function require(name: "fs"): { readFileSync(path: string, encoding: "utf8"): string };

// The calls name their classes and functions at run time.
const ember: any = generated;
const camelCase = (name: string) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());

async function decoded(call: any): Promise<unknown> {
  const configuration = new ember.Configuration({ basePath: call.url });
  const api = new ember[camelCase(`_${call.tag}_api`)](configuration);
  const parameters = { ...call.arguments };
  if (call.body) {
    const name = call.body_type[0].toLowerCase() + call.body_type.slice(1);
    parameters[name] = ember[`${call.body_type}FromJSON`](call.body);
  } else if (call.has_file) {
    parameters.body = new Blob(["content"]);
  }
  try {
    const value = await api[call.operation](parameters);
    return value instanceof Blob ? Buffer.from(await value.arrayBuffer()).toString("hex") : value;
  } catch (error) {
    if (!(error instanceof generated.ResponseError)) throw error;
    return ember[`${call.error_type}FromJSON`](await error.response.json());
  }
}

async function main() {
  const results: unknown[] = [];
  for (const call of JSON.parse(require("fs").readFileSync(process.argv[2], "utf8"))) {
    results.push(
      await decoded(call).then((value) => ({ value }), (error) => ({ failure: `${error}` })));
  }
  console.log(JSON.stringify(results));
}

main();
