// SPDX-License-Identifier: Apache-2.0
// Messages on standard error that quote a user's input, such as the name of a file.
#ifndef BASE_DIAGNOSTIC_H
#define BASE_DIAGNOSTIC_H

// As fprintf to stderr, but escapes invalid UTF-8, and control characters other than line feeds.
void diagnostic_print(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
