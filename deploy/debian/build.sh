#!/usr/bin/env bash
# Builds the Debian package from a checkout that is built: `bash deploy/debian/build.sh [DIRECTORY]` (default: dist-deb).
exec bash "$(dirname "$0")/../packages/build.sh" --no-build --output "${1:-dist-deb}" deb
