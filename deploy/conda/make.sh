#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Runs make with a compiler and libraries from conda-forge, which it installs in build/conda.
#   deploy/conda/make.sh demo
set -eu
cd "$(dirname "$0")/../.."
prefix=$PWD/build/conda file=deploy/conda/environment.yml

if ! cmp -s $file "$prefix/environment.yml"; then
    conda=$(command -v micromamba || command -v mamba || command -v conda || echo "${MAMBA_EXE:-}")
    [ -n "$conda" ] || { echo "$0: install micromamba, mamba or conda first" >&2 && exit 1; }
    echo 'Installing the compiler and the libraries in build/conda'
    rm -rf "$prefix"
    "$conda" env create --quiet --yes --prefix "$prefix" --file $file
    cp $file "$prefix"
fi
CONDA_PREFIX=$prefix PATH=$prefix/bin:$PATH CC=$prefix/bin/gcc exec make "$@"
