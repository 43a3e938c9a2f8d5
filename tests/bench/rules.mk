# SPDX-License-Identifier: Apache-2.0
#
# Libraries for LD_PRELOAD, which are linked with nothing of ours.
.PHONY: cfg-malloc-count
cfg-malloc-count: $(B)/tests/bench/malloc_count.so

$(B)/tests/bench/%.so: tests/bench/%.c $(B)/flags
	@mkdir -p $(@D)
	$(call say,Linking $@)
	$(Q)$(COMPILER) $(FLAGS) -shared -o $@ $<
