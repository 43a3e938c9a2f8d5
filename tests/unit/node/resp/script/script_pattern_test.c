// SPDX-License-Identifier: Apache-2.0
// The metered pattern functions agree with those of Lua's own string library.
#include "node/resp/script/pattern.h"

#include <lua5.1/lualib.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

// Errors must occur in the same cases. Their wording is not compared.
static const char program[] =
    "local pieces = {'a', 'b', '.', '%a', '%D', '%z', '%w', '[ab]', '[^a]', '[a-c]', '[%d-]', "
    "  '[]a]', '*', '*', '+', '-', '?', '(', ')', '(.)', '(a*)', '()', '%1', '%b()', '%baa', "
    "  '%f[%w]', '%f[%z]', '^', '$', '%', '%(', '[', ']', ' ', '\\0'}\n"
    "local letters = {'a', 'a', 'b', 'c', '1', ' ', '(', ')', '-', '^', ']', '\\0', '\\200'}\n"
    "local replacements = {'x', '', '%0%0', '<%1>', '%2', '%%', 7, {a = 'A', b = false, c = {}},\n"
    "  function(a, b) return b or #tostring(a) end}\n"
    "local function join(list, most)\n"
    "  local text = ''\n"
    "  for _ = 1, draw(most + 1) - 1 do text = text .. list[draw(#list)] end\n"
    "  return text\n"
    "end\n"
    "local function show(ok, ...)\n"
    "  local parts = {}\n"
    "  for i = 1, ok and select('#', ...) or 0 do\n"
    "    parts[i] = type((select(i, ...))) .. ' ' .. tostring((select(i, ...)))\n"
    "  end\n"
    "  return tostring(ok) .. table.concat(parts, ',')\n"
    "end\n"
    "local function all(library, ...)\n"
    "  local found = ''\n"
    "  for a, b in library.gmatch(...) do found = found .. show(true, a, b) end\n"
    "  return found\n"
    "end\n"
    "local matched = 0\n"
    "for _ = 1, 20000 do\n"
    "  local s, p, start = join(letters, 8), join(pieces, 5), draw(14) - 4\n"
    "  local r, most = replacements[draw(#replacements)], draw(4) == 1 and draw(4) - 2 or nil\n"
    "  local function results(library)\n"
    "    return show(pcall(library.find, s, p, start)) .. show(pcall(library.match, s, p)) ..\n"
    "      show(pcall(library.find, s, p, start, true)) .. show(pcall(all, library, s, p)) ..\n"
    "      show(pcall(library.gsub, s, p, r, most))\n"
    "  end\n"
    "  if results(ours) ~= results(string) then\n"
    "    error(('%q %q: %q, not %q'):format(s, p, results(ours), results(string)))\n"
    "  end\n"
    "  local ok, found = pcall(ours.match, s, p)\n"
    "  matched = matched + (ok and found and found ~= '' and 1 or 0)\n"
    "end\n"
    "assert(matched > 1000)\n";

static int draw(lua_State *lua)
{
    uint64_t count = (uint64_t)luaL_checkinteger(lua, 1);

    lua_pushinteger(lua, (lua_Integer)rng_below(&sandbox_of(lua)->rng, count) + 1);
    return 1;
}

static int compare(lua_State *lua)
{
    static const luaL_Reg ours[] = {{"find", pattern_find},
                                    {"match", pattern_match},
                                    {"gmatch", pattern_gmatch},
                                    {"gsub", pattern_gsub},
                                    {0}};

    luaL_openlibs(lua);
    luaL_register(lua, "ours", ours);
    lua_register(lua, "draw", draw);
    if (!sandbox_compile(lua, slice_of_text(program)) || lua_pcall(lua, 0, 0, 0)) {
        print_error("%s\n", lua_tostring(lua, -1));
        return lua_error(lua);
    }
    return 0;
}

static int prepare_nothing(lua_State *lua)
{
    (void)lua;
    return 0;
}

static void random_patterns_match_as_in_lua(void **state)
{
    struct budget budget = {.steps_max = UINT64_MAX};
    struct sandbox sandbox = {.budget = &budget};

    (void)state;
    budget_begin(&budget);
    rng_init(&sandbox.rng, 1);
    assert_true(sandbox_run(&sandbox, slice_of_text(program), prepare_nothing, compare));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(random_patterns_match_as_in_lua)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
