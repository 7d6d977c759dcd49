#!/usr/bin/env bash
# Validates the objects on standard input against the Kubernetes schemas, and checks that an invalid object is rejected.
# Exits with 77 if npm or its packages are unavailable.
set -euo pipefail
manifest=$(cat)
command -v npm >/dev/null || { echo "npm is not installed"; exit 77; }
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
export npm_config_cache=$folder/cache
npm init -y >/dev/null
timeout 300 npm install --no-audit --no-fund kubernetes-models@4.5.1 js-yaml@5.6.0 >npm.log 2>&1 ||
    { tail -n 5 npm.log; echo "npm cannot get the schemas"; exit 77; }

cat >check.js <<'JS'
const yaml = require("js-yaml"), models = version => require(`kubernetes-models/${version}`);
let bad = 0, good = 0;
for (const one of yaml.loadAll(require("fs").readFileSync(0, "utf8"))) {
    try {
        new (models(one.apiVersion)[one.kind])(one).validate();
        good += 1;
    } catch (error) {
        console.log(`${one.kind} ${one.metadata.name}: ${error.message}`);
        bad += 1;
    }
}
console.log(`${good} objects are right, ${bad} are not`);
process.exit(bad === 0 && good > 5 ? 0 : 1);
JS
node check.js <<<"$manifest"
if sed 's/replicas: 3/replicas: three/' <<<"$manifest" | node check.js >/dev/null; then
    echo "a wrong number of replicas was not seen"
    exit 1
fi
