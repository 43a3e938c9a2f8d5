// SPDX-License-Identifier: Apache-2.0
#include "base/date.h"

#include <string.h>
#include <time.h>

bool date_read(const char *text, struct date *out)
{
    struct tm day = {0}, time = {0};
    const char *at = strcspn(text, "-") == 4 ? strptime(text, "%Y-%m-%d", &day) : NULL;
    int day_of_month = day.tm_mday;
    double unit = 1;

    *out = (struct date){0};
    if (at && *at)
        at = *at == 'T' || *at == ' ' ? strptime(at + 1, "%H:%M", &time) : NULL;
    if (at && *at == ':' && (at = strptime(at, ":%S", &time)) && (*at == '.' || *at == ',')) {
        while (*++at >= '0' && *at <= '9')
            out->fraction += (*at - '0') * (unit /= 10);
    }
    out->has_zone = at && *at;
    if (out->has_zone)
        at = strcmp(at, " UTC") == 0 || strcmp(at, " GMT") == 0 ? "" : strptime(at, "%z", &time);
    out->seconds = timegm(&day) + time.tm_hour * 3600L + time.tm_min * 60L + time.tm_sec;
    out->seconds -= time.tm_gmtoff;
    return at && !*at && day.tm_mday == day_of_month;
}
