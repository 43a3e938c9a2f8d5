// SPDX-License-Identifier: Apache-2.0
#include "sim/common/output/idle.h"

enum { CASES_MAX = 600 }; // of more not all pairs are looked at: everything stays

// True when both cases agree in all labels that vary, but for one.
static bool agree(const struct view *view, size_t a, size_t b, enum label but)
{
    const char *const *left = view->cases[a].rows[0]->labels;
    const char *const *right = view->cases[b].rows[0]->labels;

    for (enum label label = VIEW_FIRST; label <= VIEW_LAST; label++) {
        if (label != but && view->varies[label] && strcmp(left[label], right[label]) != 0)
            return false;
    }
    return true;
}

// Sums of the same parts in another order differ in their last digits. Two that are no numbers are
// the same.
static bool same_value(double a, double b)
{
    double apart = a > b ? a - b : b - a;
    double size = a < 0 ? -a : a;

    return a == b || apart <= size * 1e-9 || (a != a && b != b);
}

static bool same_values(const struct view *view, size_t a, size_t b, const struct spot *spots,
                        size_t count)
{
    for (size_t i = 0; i < count; i++) {
        double left = view_mean(&view->cases[a], &spots[i]);
        double right = view_mean(&view->cases[b], &spots[i]);

        if (!same_value(left, right))
            return false;
    }
    return true;
}

// True when there are cases that differ in the label alone, and none of those in a spot.
static bool is_idle(const struct view *view, enum label label, const struct spot *spots,
                    size_t count)
{
    bool any = false;

    for (size_t a = 0; a < view->count; a++) {
        for (size_t b = a + 1; b < view->count; b++) {
            if (!agree(view, a, b, label))
                continue;
            any = true;
            if (!same_values(view, a, b, spots, count))
                return false;
        }
    }
    return any;
}

static void leave_out(struct view *view, enum label label)
{
    struct view_case *cases = arena_alloc(view->arena, view->count * sizeof *cases);
    size_t count = 0;

    for (size_t i = 0; i < view->count; i++) {
        size_t first = 0;

        while (!agree(view, first, i, label))
            first += 1;
        if (first == i)
            cases[count++] = view->cases[i];
    }
    view->varies[label] = false;
    view->cases = cases;
    view->count = count;
}

struct view view_without_idle(const struct view *view, const struct spot *spots, size_t count)
{
    struct view out = *view;

    for (enum label label = VIEW_FIRST + 1; label <= VIEW_LAST && view->count <= CASES_MAX;
         label++) {
        if (out.varies[label] && !view_is_own(label) && is_idle(&out, label, spots, count))
            leave_out(&out, label);
    }
    return out;
}
