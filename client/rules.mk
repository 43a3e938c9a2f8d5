# SPDX-License-Identifier: Apache-2.0
# The examples include <quorate.h>, as programs outside do.
$(B)/obj/tests/unit/client/lib/client_example_main.o: private FLAGS += -Iclient
$(B)/obj/tests/system/shorten_main.o: private FLAGS += -Iclient
$(B)/obj/tests/system/lease_main.o: private FLAGS += -Iclient
