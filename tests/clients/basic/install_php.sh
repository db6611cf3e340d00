#!/bin/bash
# Does the work of `pecl install grpc` and `composer install` in the current folder, with only
# Debian's packages. Debian does not package gRPC for PHP, but its source of gRPC includes it.
# PHP loads the extension if PHP_INI_SCAN_DIR includes vendor/. Needs root or sudo.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
"$root/tools/setup" --packages-only server php-cli php-dev php-google-protobuf php-mbstring
[[ ! -e vendor/autoload.php ]] || exit 0
rm -rf vendor
mkdir -p vendor/apt/lists/partial
cd vendor/apt

# Private lists leave the system's sources as they are.
release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
apt-get indextargets --no-release-info --format "\$(RELEASE) \$(COMPONENT) \$(REPO_URI)" |
  awk -v own="$release" -v keys=/usr/share/keyrings/debian-archive-keyring.gpg \
    '$1 == own && $2 == "main" && !found++ { print "deb-src [signed-by=" keys "]", $3, $1, $2 }' \
    >sources.list
options=(-qq -o "Dir::Etc::SourceList=$PWD/sources.list" -o Dir::Etc::SourceParts=-
  -o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD")
apt-get "${options[@]}" update
apt-get "${options[@]}" source --download-only grpc
cd ..
tar -xf apt/grpc_*.orig.tar.* --strip-components=1 --wildcards '*/src/php/*' '*/etc/roots.pem'
rm -r apt

read -ra includes <<<"$(php-config --includes)"
gcc -shared -fPIC -w "${includes[@]}" -DCOMPILE_DL_GRPC src/php/ext/grpc/*.c \
  -lgrpc -lgpr -o grpc.so
echo "extension=$PWD/grpc.so" >grpc.ini
cat >autoload.php <<'PHP'
<?php
$example = dirname(__DIR__);
set_include_path("$example:$example/generated:$example/vendor/src/php/lib:/usr/share/php");
spl_autoload_register(function ($class) {
    if ($file = stream_resolve_include_path(strtr($class, '\\', '/') . '.php')) {
        require $file;
    }
});
PHP
