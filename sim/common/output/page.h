// SPDX-License-Identifier: Apache-2.0
// The frame and the look of a page that needs nothing else: light and dark, printable, no script.
#ifndef SIM_COMMON_OUTPUT_PAGE_H
#define SIM_COMMON_OUTPUT_PAGE_H

#include "base/buffer.h"

// Up to <body>, with the style of texts, tables and charts.
void page_begin(const char *title, struct buffer *out);

// A text as HTML between two tags, and a line feed.
void page_element(struct buffer *out, const char *begin, const char *text, const char *end);

// A command, each word by itself, so that no line breaks behind the hyphens of an option.
void page_command(const char *text, struct buffer *out);

// A link that saves these bytes as a file of that name: they are in the page.
void page_file(const char *name, const char *text, struct slice bytes, struct buffer *out);

#endif
