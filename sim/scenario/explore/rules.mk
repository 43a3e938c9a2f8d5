# SPDX-License-Identifier: Apache-2.0
#
# The page and the lessons are compiled into the program, as a table of names and texts.
# The lesson on a slow node runs a script.
SLOW_NODE_SCRIPT := sim/cluster/scripts/slow-node.txt
GENERATED += build/gen/gen/explore_files.h
build/gen/gen/explore_files.h: $(sort $(wildcard sim/scenario/explore/page/* sim/scenario/lessons/*.txt)) \
                               sim/scenario/explore/page sim/scenario/lessons sim/scenario/explore/rules.mk \
                               $(SLOW_NODE_SCRIPT)
	@mkdir -p $(@D)
	$(Q)bytes() { od -An -v -tu1 $$1 | sed 's/  */,/g; s/^,//; s/$$/,/'; }; { \
	    echo 'static const unsigned char slow_node_script[] = {'; bytes $(SLOW_NODE_SCRIPT); echo '0};'; \
	    echo 'const struct site_file site_files[] = {'; \
	    for file in $(filter %.html %.css %.js sim/scenario/%.txt,$^); do \
	        echo "{\"/$${file##*/}\", (const char *)(const unsigned char[]){"; \
	        bytes $$file; echo '0}},'; \
	    done; echo '{0}};'; } >$@.$(CFG) && mv $@.$(CFG) $@
