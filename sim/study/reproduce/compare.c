// SPDX-License-Identifier: Apache-2.0
#include "sim/study/reproduce/compare.h"

#include "base/check.h"
#include "sim/common/number/number.h"

const char *verdict_word(enum verdict verdict)
{
    static const char *const words[] = {
#define X(name, word, text) word,
        VERDICT_MAP(X)
#undef X
    };

    return words[verdict];
}

// Whether a row has the label that "vnodes=32" says, of so many bytes.
static bool has_label(const struct row *row, const char *pair, size_t size)
{
    const char *equal = memchr(pair, '=', size);
    size_t key = equal ? (size_t)(equal - pair) : 0;

    for (unsigned label = 0; label < LABELS && equal; label++) {
        const char *text = row->labels[label];

        if (strlen(label_about[label].key) == key && memcmp(label_about[label].key, pair, key) == 0)
            return strlen(text) == size - key - 1 && memcmp(text, equal + 1, strlen(text)) == 0;
    }
    return false;
}

static bool has_labels(const struct row *row, const char *pairs)
{
    while (*pairs) {
        size_t size = strcspn(pairs, " ");

        if (!has_label(row, pairs, size))
            return false;
        pairs += size + (pairs[size] == ' ');
    }
    return true;
}

// Half a unit of the last digit of "0.822": 0.0005.
static double half_a_unit(const char *digits)
{
    const char *point = strchr(digits, '.');
    double unit = 1;

    for (size_t i = 1; point && point[i]; i++)
        unit /= 10;
    return unit / 2;
}

static double distance(double a, double b)
{
    return a > b ? a - b : b - a;
}

static void judge(struct comparison *comparison)
{
    double rounding = 1e-9; // of numbers that are exact: 0.0005 is no binary fraction
    double allowed = comparison->precision + COMPARE_ERRORS * comparison->error + rounding;
    bool same = distance(comparison->published, comparison->found) <= allowed;

    comparison->verdict = same                       ? VERDICT_SAME
                          : comparison->value->known ? VERDICT_KNOWN
                                                     : VERDICT_OTHER;
}

size_t compare(const struct row *rows, size_t count, struct comparison *comparison)
{
    const struct published_table *table = comparison->table;
    const struct published_value *value = comparison->value;
    struct slice digits = slice_of_text(value->value);
    size_t matches = 0;

    check(decimal_read(&digits, &comparison->published) && digits.size == 0);
    comparison->precision = table->within > 0 ? table->within : half_a_unit(value->value);
    for (size_t i = 0; i < count; i++) {
        if (!has_labels(&rows[i], table->rows) || !has_labels(&rows[i], value->where))
            continue;
        matches += 1;
        comparison->found = rows[i].value.mean;
        comparison->error = rows[i].value.error;
        comparison->repetitions = rows[i].repetitions;
    }
    judge(comparison);
    return matches;
}
