// Configures ESLint for all JavaScript and TypeScript in the repository. scripts/check/check-web runs
// ESLint in the root directory, so the paths below are relative to that directory.
import { fileURLToPath } from "node:url";
import js from "@eslint/js";
import globals from "globals";
import typescript from "typescript-eslint";

const tsconfigRootDir = fileURLToPath(new URL(".", import.meta.url));
const markupMessage = "Keys and values are untrusted, so the page must never parse text as markup.";

export default typescript.config(
  {
    ignores: [
      "build/",
      "bin/",
      // These files predate the linter and are exempt.
      "examples/node/basic.cjs",
      "tests/tools/kaitai/parsers.js",
      "tests/tools/kaitai/read_file.js",
      "tests/packages/released/api/node/shells.cjs",
      "tests/server/processes/clients/node.cjs",
    ],
  },
  js.configs.recommended,
  { rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error" } },
  { files: ["**/*.{js,cjs,mjs}"], languageOptions: { globals: globals.node } },
  { files: ["bindings/node/**/*.js"], languageOptions: { sourceType: "commonjs" } },
  { files: ["bindings/node/**/*.ts"], extends: [typescript.configs.recommended] },
  {
    files: ["web/**/*.{ts,tsx}"],
    extends: [typescript.configs.strictTypeChecked],
    languageOptions: { parserOptions: { project: true, tsconfigRootDir } },
    rules: {
      "@typescript-eslint/no-confusing-void-expression": ["error", { ignoreArrowShorthand: true }],
      "@typescript-eslint/restrict-template-expressions": ["error", { allowNumber: true }],
      "@typescript-eslint/no-floating-promises": [
        "error",
        { allowForKnownSafeCalls: [{ from: "package", package: "node:test", name: "test" }] },
      ],
      "no-restricted-syntax": [
        "error",
        { selector: "JSXAttribute[name.name='dangerouslySetInnerHTML']", message: markupMessage },
        {
          selector: "MemberExpression[property.name=/^(innerHTML|outerHTML|insertAdjacentHTML)$/]",
          message: markupMessage,
        },
      ],
    },
  },
);
