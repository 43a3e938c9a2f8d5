// SPDX-License-Identifier: Apache-2.0
// What is stored of passwords.
#include "net/secret.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_password_is_known_again(void **state)
{
    struct buffer first = {0}, second = {0};

    (void)state;
    secret_make(slice_of_text("countess"), &first);
    secret_make(slice_of_text("countess"), &second);
    assert_int_equal(first.size, SECRET_SIZE);
    assert_memory_not_equal(first.data + 4, second.data + 4, 16); // the salts
    assert_memory_equal(first.data, "\x01\x0e\x08\x05", 4);
    assert_true(secret_is_strong(buffer_slice(&first)));
    assert_true(secret_check(buffer_slice(&first), slice_of_text("countess")));
    assert_true(secret_check(buffer_slice(&second), slice_of_text("countess")));
    assert_false(secret_check(buffer_slice(&first), slice_of_text("Countess")));
    assert_false(secret_check(buffer_slice(&first), slice_of_text("")));
    buffer_done(&first);
    buffer_done(&second);
}

static void a_stored_hash_of_a_lower_cost_is_verified(void **state)
{
    static const char weak[] =
        "\x01\x0e\x08\x01\x00\x01\x02\x03\x04\x05\x06\x07\x08\x09\x0a\x0b\x0c\x0d\x0e\x0f"
        "\x57\x27\x25\x5c\xb1\x53\x02\x70\x7e\x9e\xc8\xa8\x4a\x13\x71\xe4\x8f\x40\x0d\xaa"
        "\xb1\xda\xb0\x34\x73\x37\x2e\x6c\xac\x21\xcf\x88";

    (void)state;
    assert_false(secret_is_strong(slice_of(weak, SECRET_SIZE)));
    assert_true(secret_check(slice_of(weak, SECRET_SIZE), slice_of_text("countess")));
    assert_false(secret_check(slice_of(weak, SECRET_SIZE), slice_of_text("Countess")));
}

// Whoever may write a secret cannot make its check take long, nor one that everything fits.
static void others_fit_nothing(void **state)
{
    struct buffer secret = {0};

    (void)state;
    secret_make(slice_of_text("countess"), &secret);
    for (size_t at = 0; at < 4; at++) {
        uint8_t was = secret.data[at];

        secret.data[at] = 0xff;
        assert_false(secret_check(buffer_slice(&secret), slice_of_text("countess")));
        secret.data[at] = was;
    }
    assert_false(secret_check(slice_of(secret.data, SECRET_SIZE - 1), slice_of_text("countess")));
    assert_false(secret_check(slice_of(NULL, 0), slice_of_text("")));
    buffer_done(&secret);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_password_is_known_again),
        cmocka_unit_test(a_stored_hash_of_a_lower_cost_is_verified),
        cmocka_unit_test(others_fit_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
