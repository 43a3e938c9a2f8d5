// SPDX-License-Identifier: Apache-2.0
// The lease of the examples, as a program for its test.
#include "examples/c/lease.c"
