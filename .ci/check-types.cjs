// Type-checks JavaScript by its JSDoc comments, for .ci/lint: node check-types.cjs FILE…
//
// `tsc` would not do, because it refuses a script without an extension, and because it reports the
// errors of every imported file. It also guesses wrong types for code without JSDoc, so that a
// correct call of such code would fail. Here, every export of another file has the type `any`,
// unless that file is checked too.

const path = require("node:path");
const ts = require("typescript");

/** @type {ts.CompilerOptions} */
const OPTIONS = {
  allowJs: true,
  checkJs: true,
  strict: true,
  // `instanceof` cannot narrow `unknown` to a class of an exempt file, such as `APIError`.
  useUnknownInCatchVariables: false,
  noEmit: true,
  target: ts.ScriptTarget.ES2022,
  module: ts.ModuleKind.ES2022,
  moduleDetection: ts.ModuleDetectionKind.Force,
  moduleResolution: ts.ModuleResolutionKind.NodeJs,
  lib: ["lib.es2022.d.ts", "lib.dom.d.ts", "lib.dom.iterable.d.ts"],
  types: [],
  paths: { typescript: ["/usr/share/nodejs/typescript"] },
};
const JAVASCRIPT = /\.[cm]?js$/;

/**
 * The text of a module that exports the same names as `file`, without their types.
 * @param {string} file
 */
function untypedModule(file) {
  const program = ts.createProgram([file], { ...OPTIONS, lib: undefined, noLib: true });
  const checker = program.getTypeChecker();
  const source = program.getSourceFile(file);
  const symbol = source && checker.getSymbolAtLocation(source);
  const exported = symbol ? checker.getExportsOfModule(symbol) : [];
  return exported
    .map(({ name }, i) => `/** @type {any} */ let v${i}; export { v${i} as ${name} };\n`)
    .join("");
}

/**
 * The errors in `files`.
 * @param {string[]} files
 */
function check(files) {
  // TypeScript sees a script without an extension as NAME.js.
  const realPaths = new Map(
    files.map((file) => [path.resolve(JAVASCRIPT.test(file) ? file : `${file}.js`), file]),
  );
  const host = ts.createCompilerHost(OPTIONS);
  host.readFile = (name) => {
    const isUnchecked = JAVASCRIPT.test(name) && !realPaths.has(name);
    return isUnchecked ? untypedModule(name) : ts.sys.readFile(realPaths.get(name) ?? name);
  };
  const names = [...realPaths.keys(), path.join(__dirname, "globals.d.ts")];
  const program = ts.createProgram(names, OPTIONS, host);
  const errors = [...program.getOptionsDiagnostics(), ...program.getGlobalDiagnostics()];
  for (const name of names) {
    const source = program.getSourceFile(name);
    if (!source) throw new Error(`cannot read ${name}`);
    errors.push(...program.getSyntacticDiagnostics(source));
    errors.push(...program.getSemanticDiagnostics(source));
  }
  return ts.formatDiagnostics(errors, host);
}

const errors = check(process.argv.slice(2));
process.stdout.write(errors);
process.exitCode = errors ? 1 : 0;
