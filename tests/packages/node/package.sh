#!/bin/bash
# Provides the steps that the tests of the Node package share. The caller sets $root to the checkout
# and $work to an empty folder outside it.
: "${root:?}" "${work:?}"

modules=$root/build/node-package/node_modules
npm_options=(--offline --no-audit --no-fund --no-update-notifier --cache "$work/npm-cache")

# Copies the files that the package is made of to $work/checkout, so that npm leaves the real
# checkout alone.
copy_checkout() {
  mkdir -p "$work/checkout/bindings/node"
  cp -r "$root"/{CMakeLists.txt,LICENSE,VERSION.txt,cmake,include,src} "$work/checkout"
  tar -C "$root/bindings/node" --exclude=./node_modules --exclude=./build --exclude=./engine -c . |
    tar -C "$work/checkout/bindings/node" -x
}

# Makes a tarball of the copied checkout, and prints its path.
pack() {
  (cd "$work" && npm pack "${npm_options[@]}" --loglevel error checkout/bindings/node/ >&2)
  realpath "$work"/beachdb-*.tgz
}

# Creates the project $1, and runs `npm install` in it with the other arguments. The project starts
# with the packages that scripts/setup/install-npm-packages has fetched, so npm needs no network.
install_package() {
  local project=$1
  shift
  mkdir -p "$project"
  cp -r "$modules" "$project"
  node -e 'const { dependencies, devDependencies } = require(process.argv[1]);
    console.log(JSON.stringify({ private: true, dependencies, devDependencies }));' \
    "$root/bindings/node/package.json" > "$project/package.json"
  (cd "$project" && npm install "${npm_options[@]}" "$@")
}

# Checks that `npm ci` accepts the lock file of the project $1. A real run would compile again.
# The check uses a copy, because npm 9 empties node_modules even in a dry run.
test_lock_file() {
  mkdir "$1-lock"
  find "$1" -maxdepth 1 -type f -exec cp -t "$1-lock" {} +
  (cd "$1-lock" && npm ci "${npm_options[@]}" --dry-run --ignore-scripts > /dev/null)
  echo "ok: npm ci accepts the lock file"
}

# Prints the README's code block in the language $1.
readme_block() {
  awk -v fence="\`\`\`$1" '$0 == fence { block = 1; next }
    /^```/ { block = 0 }
    block' "$root/bindings/node/README.md"
}

# Runs the README's example in the project $1, and compares what it prints with the README.
test_example() {
  rm -rf "$1"/shells{,-backups}
  readme_block js > "$1/example.mjs"
  (cd "$1" && node example.mjs) | diff <(readme_block text) -
  echo "ok: the README's example"
}

# Runs one program of bindings/node/test in the project $1, and prints its totals or its failures.
test_program() {
  local project=$1 program=$2
  cp -r "$root/bindings/node/test" "$project"
  if (cd "$project" && node "test/$program") > "$work/output" 2>&1 &&
      grep -Eq '^(#|ℹ) (pass|skipped) +[1-9]' "$work/output"; then
    echo "ok: $program: $(grep -Eo 'pass +[0-9]+$' "$work/output" | xargs)"
    sed -nE "s/^(#|ℹ) skipped +([1-9][0-9]*)$/left out: \2 of the tests in $program/p" "$work/output"
  else
    echo "FAILED: $program"
    grep -v '^ok ' "$work/output" | tail -n 200
    return 1
  fi
}

test_package() {
  test_example "$1"
  for file in "$root"/bindings/node/test/*.test.js; do test_program "$1" "$(basename "$file")"; done
  test_program "$1" conformance.js
}
