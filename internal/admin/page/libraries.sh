#!/usr/bin/env bash
# Fetches the libraries of the page again, as minimal files, and checks that nobody has changed them. A new
# version: change it here with its hash (sha256sum of what npm pack gives), run make libraries, look at git diff.
set -euo pipefail
lib=$(cd "$(dirname "$0")" && pwd)/web/lib
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"

fetch() { # NAME VERSION SHA256
  npm pack --silent "$1@$2" >/dev/null
  echo "$3  $1-$2.tgz" | sha256sum --check --quiet
  mkdir "$1" && tar xzf "$1-$2.tgz" -C "$1" --strip-components=1
  { echo "$1 $2"; echo; cat "$1/LICENSE"; echo; echo; } >>licences.txt
}
fetch preact 11.3.0 71d9220b2cab59f8c3a67dda7eca0329206a16b417cd50a1a06974a32bd09a71
fetch htm 3.1.1 2425b9bee11409177bcabc7f32e319926fc6690c1701c0b257c88bdff2d5ba90
fetch uplot 1.6.32 4b8a8191e425658e3ea8c8c1314b0fc679c861ee3a1af2b20c7b16ba50b5133d

# A browser finds modules by their addresses, not by their names.
plain() { sed -e 's/from"preact"/from".\/preact.js"/' -e '/^\/\/# sourceMappingURL/d' "$1"; }
mkdir -p "$lib"
plain preact/dist/preact.mjs >"$lib/preact.js"
plain preact/hooks/dist/hooks.mjs >"$lib/hooks.js"
plain htm/dist/htm.mjs >"$lib/htm.js"
{ cat uplot/dist/uPlot.iife.min.js; echo 'export default uPlot;'; } >"$lib/uplot.js"
cp uplot/dist/uPlot.min.css "$lib/uplot.css"
cp licences.txt "$lib/licences.txt"
