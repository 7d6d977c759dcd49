// ESLint's recommended rules, for `./dev lint-new`. The paths are relative to the top of the repository.
import js from "@eslint/js";
import globals from "globals";

const page = "programs/aneld/page/**";

export default [
  js.configs.recommended,
  { ignores: [page], languageOptions: { globals: globals.node } },
  { files: [`${page}/*.js`], languageOptions: { sourceType: "script", globals: globals.browser } },
];
