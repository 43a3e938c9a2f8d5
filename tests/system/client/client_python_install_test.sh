#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The Python client as people install it, from git, without a network, and packed; then the
# examples of its README, with what was installed.
set -u
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need git

# The Python that has what it takes: that of the system may, and another one on the PATH may not.
for python in python3 /usr/bin/python3 ''; do
    (cd client/python && $python -c 'import setuptools, sys, build.__main__, pip, venv, wheel
sys.exit(sys.version_info < (3, 11) or int(setuptools.__version__.split(".")[0]) < 61)') 2>/dev/null &&
        break
done
if [ -z "$python" ]; then
    echo 'no Python 3.11 with pip, venv, setuptools, wheel and build (make deps-extra)'
    exit 77
fi
# shellcheck source=tests/lib/cluster.sh
. tests/lib/cluster.sh
# shellcheck source=tests/lib/links.sh
. tests/lib/links.sh

# ends WORDS: the test fails.
ends() {
    echo "FAIL: $1"
    [ -f "$TMPDIR/log" ] && tail -n 20 "$TMPDIR/log"
    exit 1
}

tests=$PWD/tests/system/client repository=$TMPDIR/quorate
mkdir -p "$repository/client" && cp -r client/python client/cases.json "$repository/client" &&
    cp package.json "$repository" || exit 1
cd "$repository" && rm -rf client/python/{build,dist,*.egg-info} && git init -q . && git add . &&
    git -c user.name=test -c user.email=test@example.com commit -qm test || ends 'git'
"$python" -m venv --without-pip --system-site-packages "$TMPDIR/env" || ends 'venv'
export PIP_NO_INDEX=1 PIP_DISABLE_PIP_VERSION_CHECK=1
pip=("$TMPDIR/env/bin/python" -m pip install --no-build-isolation)

cd client/python && "$python" -m build --no-isolation --outdir "$TMPDIR/dist" >"$TMPDIR/log" 2>&1 ||
    ends 'build'
cd "$TMPDIR" || exit 1
version=$("$QUORATE_BIN/quorate" --version | sed 's/^quorate //; s/+.*//')
ls "dist/quorate-$version-"*.whl "dist/quorate-$version.tar.gz" >/dev/null || ends 'the archives'
"${pip[@]}" --target wheel "dist/quorate-$version-"*.whl >log 2>&1 || ends 'from the wheel'
cmp "$(find wheel -name LICENSE)" "$tests/../../../LICENSE" || ends 'the licence in the wheel'
[ "$(PYTHONPATH=wheel "$python" -c 'import quorate; print(quorate.__version__)')" = "$version" ] ||
    ends '__version__'
"${pip[@]}" "git+file://$repository#subdirectory=client/python" >log 2>&1 ||
    ends 'from git'
rm log
[ -f env/lib/python3*/site-packages/quorate/py.typed ] || ends 'it has no types'

cd "$tests/../../.." || exit 1
for page in "$TMPDIR"/{wheel,env/lib/python3*/site-packages}/quorate-*/METADATA; do
    links_work "$page" || ends 'the links of the description'
done
cluster_begin 3
endpoints_all
cd "$TMPDIR" || exit 1
sed -n '/^```python$/,/^```$/{/^```/!p}' "$repository/client/python/README.md" |
    sed "s/\"127.0.0.1:7411,127.0.0.1:7412\"/\"$QUORATE_ENDPOINTS\"/" >first.py
grep -q "$QUORATE_ENDPOINTS" first.py || ends 'the README begins otherwise'
[ "$(env/bin/python first.py)" = $'countess\nuploading with fencing number 1' ] ||
    ends 'the examples of the README'
