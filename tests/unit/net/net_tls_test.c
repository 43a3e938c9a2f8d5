// SPDX-License-Identifier: Apache-2.0
// TLS as bytes: two sides, and nothing between them but what one has said and the other not yet
// heard.
#include "base/check.h"
#include "base/err.h"
#include "net/tls.h"
#include "tests/lib/papers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include <openssl/ssl.h>

static struct papers papers;

struct talk {
    struct tls_context *asking, *serving;
    struct tls *a, *b; // a connects to b
    struct buffer heard_by_a, heard_by_b;
    int err_a, err_b;
};

static void talk_begin(struct talk *talk, const char *host)
{
    talk->a = tls_connect(talk->asking, host, "here 1");
    talk->b = tls_accept(talk->serving);
}

static void talk_init(struct talk *talk, const char *asking, const char *serving, const char *host)
{
    *talk = (struct talk){.asking = papers_context(&papers, asking),
                          .serving = papers_context(&papers, serving)};
    talk_begin(talk, host);
}

static void talk_end(struct talk *talk)
{
    tls_free(talk->a);
    tls_free(talk->b);
    buffer_done(&talk->heard_by_a);
    buffer_done(&talk->heard_by_b);
}

static void talk_done(struct talk *talk)
{
    talk_end(talk);
    tls_context_release(talk->asking);
    tls_context_release(talk->serving);
}

// What one has said comes to the other in pieces of `step` bytes.
static int pass(struct tls *from, struct tls *to, size_t step, struct buffer *heard)
{
    int err = 0;

    while (from->sealed.size && !err) {
        size_t size = from->sealed.size < step ? from->sealed.size : step;

        err = tls_open(to, slice_of(from->sealed.data, size), heard);
        buffer_drop(&from->sealed, size);
    }
    return err;
}

static void talk_on(struct talk *talk, size_t step)
{
    while ((talk->a->sealed.size || talk->b->sealed.size) && !talk->err_a && !talk->err_b) {
        talk->err_b = pass(talk->a, talk->b, step, &talk->heard_by_b);
        talk->err_a = pass(talk->b, talk->a, step, &talk->heard_by_a);
    }
}

static bool is_in(const struct buffer *buffer, const char *text)
{
    return memmem(buffer->data, buffer->size, text, strlen(text)) != NULL;
}

// ---- what is said -------------------------------------------------------------------------------

static void both_sides_hear_each_other_and_nobody_else_does(void **state)
{
    struct talk talk;

    (void)state;
    talk_init(&talk, "ada", "n1", "127.0.0.1");
    talk_on(&talk, 7);
    assert_true(talk.a->is_open && talk.b->is_open);
    assert_int_equal(tls_seal(talk.a, slice_of_text("a secret question")), 0);
    assert_int_equal(tls_seal(talk.b, slice_of_text("a secret answer")), 0);
    assert_false(is_in(&talk.a->sealed, "secret"));
    assert_false(is_in(&talk.b->sealed, "secret"));
    talk_on(&talk, 7);
    assert_true(slice_is(buffer_slice(&talk.heard_by_b), "a secret question"));
    assert_true(slice_is(buffer_slice(&talk.heard_by_a), "a secret answer"));
    tls_finish(talk.a);
    tls_finish(talk.a);
    talk_on(&talk, 7);
    assert_true(talk.b->is_over);
    talk_done(&talk);
}

// One call seals more than a record holds.
static void what_is_long_comes_whole(void **state)
{
    struct buffer said = {0};
    struct talk talk;

    (void)state;
    for (uint32_t i = 0; i < 100000; i++)
        buffer_add_u32(&said, i);
    talk_init(&talk, NULL, "n1", "localhost");
    talk_on(&talk, 1 << 20);
    assert_int_equal(tls_seal(talk.b, buffer_slice(&said)), 0);
    talk_on(&talk, 50000);
    assert_true(slice_equal(buffer_slice(&talk.heard_by_a), buffer_slice(&said)));
    buffer_done(&said);
    talk_done(&talk);
}

static void who_changes_a_byte_is_noticed(void **state)
{
    struct talk talk;

    (void)state;
    talk_init(&talk, NULL, "n1", "localhost");
    talk_on(&talk, 1 << 20);
    assert_int_equal(tls_seal(talk.a, slice_of_text("pay 1")), 0);
    talk.a->sealed.data[talk.a->sealed.size - 1] ^= 1;
    talk_on(&talk, 1 << 20);
    assert_int_equal(talk.err_b, ERR_PROTOCOL);
    assert_int_equal(talk.heard_by_b.size, 0);
    talk_done(&talk);
}

// Sends two requests and a close, each padded to the same size, which it returns.
static size_t padded_records(struct talk *talk)
{
    talk_init(talk, NULL, "n1", "localhost");
    // OpenSSL 3.2 and later ignore padding that is set after the handshake.
    assert_int_equal(SSL_set_block_padding(talk->a->ssl, 16), 1);
    talk_on(talk, 1 << 20);
    assert_int_equal(tls_seal(talk->a, slice_of_text("one ")), 0);
    assert_int_equal(tls_seal(talk->a, slice_of_text("two")), 0);
    tls_finish(talk->a);
    assert_int_equal(talk->a->sealed.size % 3, 0);
    return talk->a->sealed.size / 3;
}

static void peeking_finds_a_padded_close_and_loses_no_data(void **state)
{
    (void)state;
    for (size_t split = 1, record = 1; split < 3 * record; split++) {
        struct talk talk;
        const uint8_t *bytes;

        record = padded_records(&talk);
        bytes = talk.a->sealed.data;
        assert_int_equal(tls_peek(talk.b, slice_of(bytes, split)), split >= record);
        if (split % 4) // Otherwise, the rest is decrypted when it is read.
            assert_int_equal(tls_peek(talk.b, slice_of(bytes + split, 3 * record - split)),
                             split < 2 * record);
        assert_false(talk.b->is_over);
        assert_int_equal(tls_seal(talk.b, slice_of_text("reply")), 0);
        talk_on(&talk, 1 + split * 7 % 120);
        assert_true(slice_is(buffer_slice(&talk.heard_by_b), "one two"));
        assert_true(slice_is(buffer_slice(&talk.heard_by_a), "reply"));
        assert_true(talk.b->is_over && !talk.err_b);
        talk_done(&talk);
    }
}

static void peeking_does_not_hide_a_changed_byte(void **state)
{
    struct talk talk;
    size_t record = padded_records(&talk);

    (void)state;
    talk.a->sealed.data[2 * record - 1] ^= 1;
    assert_true(tls_peek(talk.b, buffer_slice(&talk.a->sealed)));
    talk_on(&talk, 7);
    assert_int_equal(talk.err_b, ERR_PROTOCOL);
    assert_true(slice_is(buffer_slice(&talk.heard_by_b), "one "));
    talk_done(&talk);
}

// ---- who is there -------------------------------------------------------------------------------

static void a_certificate_has_a_name_and_a_use(void **state)
{
    char name[TLS_NAME_SIZE];
    struct talk talk;

    (void)state;
    talk_init(&talk, "ada", "n1", "127.0.0.1");
    tls_name(talk.b, name);
    assert_string_equal(name, "");
    talk_on(&talk, 1 << 20);
    tls_name(talk.b, name);
    assert_string_equal(name, "ada");
    assert_false(tls_is_server(talk.b));
    tls_name(talk.a, name);
    assert_string_equal(name, "n1");
    assert_true(tls_is_server(talk.a));
    talk_done(&talk);
    talk_init(&talk, NULL, "n1", "127.0.0.1");
    talk_on(&talk, 1 << 20);
    assert_true(talk.b->is_open);
    tls_name(talk.b, name);
    assert_string_equal(name, "");
    assert_false(tls_is_server(talk.b));
    talk_done(&talk);
}

// Who connects as `asking` to `serving`, at `host`, hears `why`.
static void refused(const char *asking, const char *serving, const char *host, const char *why)
{
    struct talk talk;

    talk_init(&talk, asking, serving, host);
    talk_on(&talk, 1 << 20);
    if (!talk.err_a || !strstr(talk.a->why, why))
        fail_msg("%s at %s: %d '%s', not '%s'", serving, host, talk.err_a, talk.a->why, why);
    assert_false(talk.b->is_open && !talk.err_b && talk.heard_by_b.size);
    talk_done(&talk);
}

static void wrong_servers_are_refused(void **state)
{
    struct papers others;
    struct talk talk;

    (void)state;
    refused(NULL, "n1", "127.0.0.2", "IP address mismatch");
    refused(NULL, "n1", "example.com", "hostname mismatch");
    refused(NULL, "past", "127.0.0.1", "certificate has expired");
    refused(NULL, "ada", "127.0.0.1", "unsuitable certificate purpose");
    papers_init(&others);
    talk = (struct talk){.asking = papers_context(&others, NULL),
                         .serving = papers_context(&papers, "n1")};
    talk_begin(&talk, "127.0.0.1");
    talk_on(&talk, 1 << 20);
    assert_int_equal(talk.err_a, ERR_PROTOCOL);
    assert_non_null(strstr(talk.a->why, "its certificate is refused: "));
    talk_done(&talk);
    papers_done(&others);
}

static void wrong_clients_are_refused(void **state)
{
    struct papers others;
    struct talk talk;

    (void)state;
    talk_init(&talk, "past", "n1", "127.0.0.1");
    talk_on(&talk, 1 << 20);
    assert_int_equal(talk.err_b, ERR_PROTOCOL);
    assert_non_null(strstr(talk.b->why, "certificate has expired"));
    talk_done(&talk);
    papers_init(&others);
    papers_write(&others, "eve", NULL, 5);
    talk_init(&talk, NULL, "n1", "127.0.0.1");
    tls_context_release(talk.asking);
    talk_end(&talk);
    talk.asking = papers_context(&others, "eve");
    assert_int_equal(SSL_CTX_load_verify_file(talk.asking->ssl, papers.ca), 1);
    talk.heard_by_a = talk.heard_by_b = (struct buffer){0};
    talk_begin(&talk, "127.0.0.1");
    talk_on(&talk, 1 << 20);
    assert_int_equal(talk.err_b, ERR_PROTOCOL);
    talk_done(&talk);
    papers_done(&others);
}

static void what_is_no_tls_is_said_to_be_none(void **state)
{
    struct buffer heard = {0};
    struct talk talk;

    (void)state;
    talk_init(&talk, NULL, "n1", "127.0.0.1");
    assert_int_equal(tls_open(talk.a, slice_of_text("\x94\x01, says an old node"), &heard),
                     ERR_PROTOCOL);
    assert_string_equal(talk.a->why, "it does not speak TLS");
    buffer_done(&heard);
    talk_done(&talk);
}

// ---- sessions -----------------------------------------------------------------------------------

static void who_comes_again_has_less_to_do(void **state)
{
    char name[TLS_NAME_SIZE];
    struct talk talk;

    (void)state;
    talk_init(&talk, "ada", "n1", "127.0.0.1");
    talk_on(&talk, 1 << 20);
    assert_false(SSL_session_reused(talk.b->ssl));
    talk_end(&talk);
    talk.heard_by_a = talk.heard_by_b = (struct buffer){0};
    talk_begin(&talk, "127.0.0.1");
    talk_on(&talk, 1 << 20);
    assert_true(SSL_session_reused(talk.b->ssl));
    tls_name(talk.b, name);
    assert_string_equal(name, "ada");
    talk_end(&talk);
    talk.heard_by_a = talk.heard_by_b = (struct buffer){0};
    talk_begin(&talk, "localhost"); // another name, which is to be looked for
    talk_on(&talk, 1 << 20);
    assert_true(talk.a->is_open);
    assert_false(SSL_session_reused(talk.b->ssl));
    talk_done(&talk);
}

// ---- files --------------------------------------------------------------------------------------

static void complaint(const struct tls_files *files, const char *first, const char *second)
{
    struct tls_context *context = NULL;
    struct buffer why = {0};

    assert_int_equal(tls_context_new(files, &context, &why), ERR_INVALID);
    assert_null(context);
    if (!is_in(&why, first) || !is_in(&why, second))
        fail_msg("'%.*s'", (int)why.size, (const char *)why.data);
    buffer_done(&why);
}

static void bad_files_are_named(void **state)
{
    char ada[FILES_PATH_SIZE + 16], n1[FILES_PATH_SIZE + 16];

    (void)state;
    snprintf(ada, sizeof ada, "%s/ada.pem", papers.folder);
    snprintf(n1, sizeof n1, "%s/n1.pem", papers.folder);
    complaint(&(struct tls_files){.ca = "/no/such"}, "/no/such: ", "No such file");
    complaint(&(struct tls_files){.ca = papers.ca, .certificate = "/no/such"},
              "/no/such: ", "No such file");
    complaint(&(struct tls_files){.certificate = papers.ca}, "the private key is missing",
              "ca.crt");
    complaint(&(struct tls_files){.certificate = n1, .key = ada}, "ada.pem", "mismatch");
}

static void a_context_knows_its_certificate(void **state)
{
    struct tls_context *n1 = papers_context(&papers, "n1"), *past = papers_context(&papers, "past");
    struct tls_context *none = papers_context(&papers, NULL);
    struct buffer why = {0};

    (void)state;
    assert_true(tls_context_has_host(n1, "127.0.0.1") && tls_context_has_host(n1, "localhost"));
    assert_false(tls_context_has_host(n1, "127.0.0.2") || tls_context_has_host(none, "127.0.0.1"));
    assert_int_equal(tls_context_judge(n1, &why), 0);
    assert_int_equal(tls_context_judge(none, &why), 0);
    assert_int_equal(tls_context_judge(past, &why), TLS_FAULT_SERVER);
    assert_true(is_in(&why, "certificate has expired"));
    assert_int_equal(none->end_ms, 0);
    // The certificate is for twenty days, and its CA for ten.
    assert_true(n1->end_ms > past->end_ms);
    assert_true(n1->end_ms - past->end_ms <= 11 * 86400000ull);
    buffer_done(&why);
    tls_context_release(n1);
    tls_context_release(past);
    tls_context_release(none);
}

static int group_begin(void **state)
{
    (void)state;
    papers_init(&papers);
    papers_write(&papers, "n1", "127.0.0.1", 20);
    papers_write(&papers, "past", "127.0.0.1", 0);
    papers_write(&papers, "ada", NULL, 5);
    return 0;
}

static int group_end(void **state)
{
    (void)state;
    papers_done(&papers);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_sides_hear_each_other_and_nobody_else_does),
        cmocka_unit_test(what_is_long_comes_whole),
        cmocka_unit_test(who_changes_a_byte_is_noticed),
        cmocka_unit_test(peeking_finds_a_padded_close_and_loses_no_data),
        cmocka_unit_test(peeking_does_not_hide_a_changed_byte),
        cmocka_unit_test(a_certificate_has_a_name_and_a_use),
        cmocka_unit_test(wrong_servers_are_refused),
        cmocka_unit_test(wrong_clients_are_refused),
        cmocka_unit_test(what_is_no_tls_is_said_to_be_none),
        cmocka_unit_test(who_comes_again_has_less_to_do),
        cmocka_unit_test(bad_files_are_named),
        cmocka_unit_test(a_context_knows_its_certificate),
    };

    return cmocka_run_group_tests(tests, group_begin, group_end);
}
