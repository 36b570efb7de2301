// npx installs the packages next to ESLint, where a plain require in this file wouldn't look.
const { realpathSync } = require("node:fs");
const { createRequire } = require("node:module");

const load = createRequire(realpathSync(process.argv[1]));

module.exports = [
  load("@eslint/js").configs.recommended,
  { languageOptions: { sourceType: "commonjs", globals: load("globals").node } },
];
