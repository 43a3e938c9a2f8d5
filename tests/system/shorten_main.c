// SPDX-License-Identifier: Apache-2.0
// The URL shortener of the examples, as it stands.
#include "examples/c/shorten.c"
