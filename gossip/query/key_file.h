// SPDX-License-Identifier: Apache-2.0
// A command-line option that names a key file.
#ifndef GOSSIP_QUERY_KEY_FILE_H
#define GOSSIP_QUERY_KEY_FILE_H

#include "base/option.h"

// Reads the file into a struct keyring; `row` is not used.
option_reader option_key_file;

#endif
