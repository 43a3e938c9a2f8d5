# SPDX-License-Identifier: Apache-2.0
#
# The page and the lessons are compiled into the program, as a table of names and texts.
GENERATED += build/gen/gen/explore_files.h
build/gen/gen/explore_files.h: $(sort $(wildcard sim/scenario/explore/page/* sim/scenario/lessons/*.txt)) \
                               sim/scenario/explore/page sim/scenario/lessons sim/scenario/explore/rules.mk
	@mkdir -p $(@D)
	$(Q){ echo 'const struct site_file site_files[] = {'; \
	    for file in $(filter %.html %.css %.js %.txt,$^); do \
	        echo "{\"/$${file##*/}\", (const char *)(const unsigned char[]){"; \
	        od -An -v -tu1 $$file | sed 's/  */,/g; s/^,//; s/$$/,/'; echo '0}},'; \
	    done; echo '{0}};'; } >$@.$(CFG) && mv $@.$(CFG) $@
