# SPDX-License-Identifier: Apache-2.0
# What is typed can be edited where libedit is there; `make LIBEDIT=` does without.
LIBEDIT := $(call has_header,histedit.h,libedit)
ifneq ($(LIBEDIT),)
LIBS += -Wl,--as-needed $(call libs,libedit,-ledit) -Wl,--no-as-needed
$(B)/obj/client/shell/console.o: private FLAGS += -DQUORATE_LIBEDIT $(call includes,libedit)
endif
# Which has the libraries in it.
$(B)/obj/client/shell/console.o: $(B)/sources
