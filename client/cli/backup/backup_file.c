// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_file.h"

#include "base/check.h"
#include "base/err.h"
#include "base/file.h"
#include "base/json.h"
#include "base/json_tree.h"
#include "base/text.h"
#include "client/cli/backup/backup_cipher.h"
#include "net/secret.h"

#include <errno.h>
#include <sodium.h>
#include <xxhash.h>
#include <zstd.h>

enum {
    FORMAT_VERSION = 1,
    PIECE = 64 << 10,
    PIECE_TAG = crypto_secretstream_xchacha20poly1305_ABYTES,
    CIPHER_HEADER_SIZE = crypto_secretstream_xchacha20poly1305_HEADERBYTES,
    FRAME_HEADER_SIZE = 8,
    CHECKSUM_SIZE = 8,
    TAIL_SIZE = 4 + CHECKSUM_SIZE,
    LABEL_SIZE_MAX = 256 << 20,
    LINE_SIZE_MAX = 1 << 30
};

static int corruption(struct backup_store *store)
{
    return backup_store_fail(store, ERR_DAMAGED, "the file is corrupt or truncated");
}

// ---- labels -------------------------------------------------------------------------------------

void backup_label_done(struct backup_label *label)
{
    buffer_done(&label->users);
    buffer_done(&label->cursor);
    secret_forget(&label->key);
    *label = (struct backup_label){0};
}

static void base64_write(struct buffer *out, const char *name, const struct buffer *bytes)
{
    json_name(out, name);
    buffer_add_u8(out, '"');
    text_add_base64(out, buffer_slice(bytes));
    buffer_add_u8(out, '"');
}

static void label_encode(const struct backup_label *label, struct buffer *out)
{
    json_open(out, NULL, '{');
    json_number(out, "version", FORMAT_VERSION);
    json_number(out, "number", label->number);
    json_id(out, "id", label->id);
    json_id(out, "parent", label->parent);
    json_id(out, "cluster", label->cluster);
    json_id(out, "seed", label->seed);
    json_number(out, "records", label->records);
    json_number(out, "from_ms", label->from_ms);
    json_number(out, "until_ms", label->until_ms);
    json_bool(out, "atomic", label->is_atomic);
    json_bool(out, "whole_commits", label->is_whole);
    base64_write(out, "users", &label->users);
    base64_write(out, "cursor", &label->cursor);
    if (label->key.size)
        base64_write(out, "key", &label->key);
    json_close(out, '}');
}

static bool number_read(const struct json *object, const char *name, uint64_t *out)
{
    int64_t number;

    if (!json_to_integer(json_find(object, name), &number) || number < 0)
        return false;
    *out = (uint64_t)number;
    return true;
}

static int label_decode(const struct json *root, struct backup_label *out)
{
    uint64_t version;

    if (!number_read(root, "version", &version))
        return ERR_DAMAGED;
    if (version != FORMAT_VERSION)
        return ERR_STALE;
    out->is_atomic = json_is(json_find(root, "atomic"), JSON_TRUE);
    out->is_whole = json_is(json_find(root, "whole_commits"), JSON_TRUE);
    if (!number_read(root, "number", &out->number) ||
        !number_read(root, "records", &out->records) ||
        !number_read(root, "from_ms", &out->from_ms) ||
        !number_read(root, "until_ms", &out->until_ms) ||
        text_read_id(json_member_text(root, "id"), &out->id) ||
        text_read_id(json_member_text(root, "parent"), &out->parent) ||
        text_read_id(json_member_text(root, "cluster"), &out->cluster) ||
        text_read_id(json_member_text(root, "seed"), &out->seed) ||
        text_read_base64(json_member_text(root, "users"), &out->users) ||
        text_read_base64(json_member_text(root, "cursor"), &out->cursor) ||
        text_read_base64(json_member_text(root, "key"), &out->key) ||
        (out->key.size && out->key.size != crypto_secretstream_xchacha20poly1305_KEYBYTES))
        return ERR_DAMAGED;
    return 0;
}

static int label_unpack(struct slice frame, struct backup_label *out)
{
    unsigned long long size = ZSTD_getFrameContentSize(frame.data, frame.size);
    int err = ERR_DAMAGED;
    struct arena arena = {0};
    struct json *root;
    uint8_t *text;

    if (size > LABEL_SIZE_MAX) // as are the values that mean an error
        return ERR_DAMAGED;
    text = arena_alloc(&arena, (size_t)size + 1);
    if (ZSTD_decompress(text, (size_t)size, frame.data, frame.size) == size &&
        json_read(&arena, slice_of(text, (size_t)size), &root) == 0)
        err = label_decode(root, out);
    arena_done(&arena);
    return err;
}

static int label_open(struct backup_store *store, const struct keyring *keys, struct slice stored,
                      struct backup_label *out)
{
    struct buffer plain = {0};
    int err = keys->count ? backup_cipher_decrypt(keys, stored, &plain) : 0;

    if (!err)
        err = label_unpack(keys->count ? buffer_slice(&plain) : stored, out);
    secret_forget(&plain);
    if (err == ERR_DENIED)
        return backup_store_fail(store, err, "wrong key: no key in --key-file decrypts this file");
    if (err == ERR_STALE)
        return backup_store_fail(store, err, "a later release wrote this file: upgrade quorate");
    return err ? corruption(store) : 0;
}

static int tail_read(struct backup_store *store, const char *name, uint64_t file_size, size_t size,
                     struct buffer *out)
{
    struct backup_stream stream;

    if (size < TAIL_SIZE || size > file_size || size > LABEL_SIZE_MAX)
        return corruption(store);
    out->size = 0;
    backup_stream_open(&stream, store, name, file_size - size);
    if (backup_stream_read(&stream, buffer_reserve(out, size), size))
        out->size = size;
    return backup_stream_close(&stream, store);
}

// One read finds most labels, which matters in object storage.
int backup_label_read(struct backup_store *store, const struct keyring *keys, const char *name,
                      uint64_t size, struct backup_label *out)
{
    struct buffer tail = {0};
    int err = tail_read(store, name, size, size < PIECE ? (size_t)size : PIECE, &tail);
    size_t stored = tail.size ? bytes_u32(tail.data + tail.size - TAIL_SIZE) : 0;
    size_t framed = FRAME_HEADER_SIZE + stored + TAIL_SIZE;

    backup_label_done(out);
    if (!err && framed > tail.size)
        err = tail_read(store, name, size, framed, &tail);
    if (!err) {
        struct reader frame = reader_of(slice_of(tail.data + tail.size - framed, framed));
        bool is_frame = reader_u32(&frame) == ZSTD_MAGIC_SKIPPABLE_START &&
                        reader_u32(&frame) == stored + TAIL_SIZE;

        out->size = size;
        out->lines_size = size - framed;
        err = is_frame ? label_open(store, keys, reader_slice(&frame, stored), out)
                       : corruption(store);
    }
    buffer_done(&tail);
    return err;
}

// ---- writing ------------------------------------------------------------------------------------

static void bytes_write(struct backup_writer *writer, struct slice bytes)
{
    (void)XXH3_64bits_update(writer->checksum, bytes.data, bytes.size);
    writer->size += bytes.size;
    if (!writer->error)
        writer->error = file_write_all(writer->file, bytes);
}

void backup_writer_start(struct backup_writer *writer, struct backup_store *store,
                         const struct keyring *keys)
{
    uint8_t header[CIPHER_HEADER_SIZE];

    *writer = (struct backup_writer){
        .store = store, .keys = keys, .zstd = ZSTD_createCCtx(), .checksum = XXH3_createState()};
    check(writer->zstd && writer->checksum && XXH3_64bits_reset(writer->checksum) == XXH_OK);
    check(!ZSTD_isError(ZSTD_CCtx_setParameter(writer->zstd, ZSTD_c_checksumFlag, 1)));
    (void)buffer_reserve(&writer->piece, PIECE);
    writer->file = backup_store_create(store);
    writer->error = writer->file < 0 ? errno : 0;
    if (!keys->count)
        return;
    check(sodium_init() >= 0);
    crypto_secretstream_xchacha20poly1305_keygen(writer->key);
    (void)crypto_secretstream_xchacha20poly1305_init_push(&writer->cipher, header, writer->key);
    bytes_write(writer, slice_of(header, sizeof header));
}

static uint8_t piece_tag(bool is_last)
{
    return is_last ? crypto_secretstream_xchacha20poly1305_TAG_FINAL : 0;
}

static void piece_write(struct backup_writer *writer, bool is_last)
{
    struct slice piece = buffer_slice(&writer->piece);
    uint8_t encrypted[PIECE + PIECE_TAG];

    if (writer->keys->count) {
        (void)crypto_secretstream_xchacha20poly1305_push(
            &writer->cipher, encrypted, NULL, piece.data, piece.size, NULL, 0, piece_tag(is_last));
        piece = slice_of(encrypted, piece.size + PIECE_TAG);
    }
    bytes_write(writer, piece);
    writer->piece.size = 0;
}

static void lines_compress(struct backup_writer *writer, struct slice lines, ZSTD_EndDirective how)
{
    ZSTD_inBuffer in = {lines.data, lines.size, 0};
    size_t left;

    do {
        ZSTD_outBuffer out = {writer->piece.data, PIECE, writer->piece.size};

        left = ZSTD_compressStream2(writer->zstd, &out, &in, how);
        check(!ZSTD_isError(left));
        writer->piece.size = out.pos;
        if (out.pos == PIECE)
            piece_write(writer, false);
    } while (how == ZSTD_e_end ? left > 0 : in.pos < in.size);
}

void backup_writer_add(struct backup_writer *writer, struct slice lines)
{
    writer->bytes += lines.size;
    lines_compress(writer, lines, ZSTD_e_continue);
}

static void label_write(struct backup_writer *writer, const struct backup_label *label)
{
    struct buffer json = {0}, packed = {0}, frame = {0};
    uint8_t checksum[CHECKSUM_SIZE];
    size_t room;
    uint32_t size;

    label_encode(label, &json);
    room = ZSTD_compressBound(json.size);
    packed.size =
        ZSTD_compress2(writer->zstd, buffer_reserve(&packed, room), room, json.data, json.size);
    check(!ZSTD_isError(packed.size));
    buffer_add_u32(&frame, ZSTD_MAGIC_SKIPPABLE_START);
    buffer_add_u32(&frame, 0);
    if (writer->keys->count)
        backup_cipher_encrypt(writer->keys, buffer_slice(&packed), &frame);
    else
        buffer_add_slice(&frame, buffer_slice(&packed));
    size = (uint32_t)frame.size - FRAME_HEADER_SIZE;
    buffer_add_u32(&frame, size);
    bytes_put_u32(frame.data + 4, size + TAIL_SIZE);
    bytes_write(writer, buffer_slice(&frame));
    bytes_put_u64(checksum, XXH3_64bits_digest(writer->checksum));
    bytes_write(writer, slice_of(checksum, sizeof checksum));
    secret_forget(&json);
    secret_forget(&packed);
    buffer_done(&frame);
}

int backup_writer_finish(struct backup_writer *writer, struct backup_label *label, const char *name)
{
    int err;

    lines_compress(writer, (struct slice){0}, ZSTD_e_end);
    piece_write(writer, true);
    label->lines_size = writer->size;
    label->key.size = 0;
    if (writer->keys->count)
        buffer_add(&label->key, writer->key, sizeof writer->key);
    label_write(writer, label);
    label->size = writer->size;
    err = writer->error ? backup_store_fail(writer->store, ERR_IO, strerror(writer->error))
                        : backup_store_commit(writer->store, writer->file, name);
    backup_writer_done(writer);
    return err;
}

void backup_writer_done(struct backup_writer *writer)
{
    if (writer->store && writer->file >= 0)
        backup_store_release(writer->store, writer->file);
    buffer_done(&writer->piece);
    (void)ZSTD_freeCCtx(writer->zstd);
    (void)XXH3_freeState(writer->checksum);
    sodium_memzero(writer, sizeof *writer);
}

// ---- reading ------------------------------------------------------------------------------------

struct reading {
    struct backup_stream stream;
    uint64_t offset;
    backup_line_take *take;
    void *data;
    ZSTD_DCtx *zstd;
    XXH3_state_t *checksum;
    struct buffer text; // an incomplete line
    int err;
};

// Reads up to `size` bytes, but not beyond the offset `end`. Returns 0 there and after an error.
static size_t bytes_read(struct reading *reading, uint8_t *out, size_t size, uint64_t end)
{
    if (size > end - reading->offset)
        size = (size_t)(end - reading->offset);
    if (reading->err || !backup_stream_read(&reading->stream, out, size))
        return 0;
    (void)XXH3_64bits_update(reading->checksum, out, size);
    reading->offset += size;
    return size;
}

// The bytes before `from` contain no line feed.
static void lines_pass(struct reading *reading, size_t from)
{
    struct buffer *text = &reading->text;
    const uint8_t *end;
    size_t at = 0;

    while (!reading->err && (end = memchr(text->data + from, '\n', text->size - from))) {
        from = (size_t)(end - text->data) + 1;
        reading->err = reading->take(reading->data, slice_of(text->data + at, from - 1 - at));
        at = from;
    }
    if (at)
        buffer_drop(text, at);
    if (text->size > LINE_SIZE_MAX)
        reading->err = ERR_DAMAGED;
}

static void piece_decompress(struct reading *reading, struct slice piece)
{
    ZSTD_inBuffer in = {piece.data, piece.size, 0};

    for (bool is_full = true; (in.pos < in.size || is_full) && !reading->err;) {
        ZSTD_outBuffer out = {buffer_reserve(&reading->text, PIECE), PIECE, 0};
        size_t from = reading->text.size;

        if (ZSTD_isError(ZSTD_decompressStream(reading->zstd, &out, &in))) {
            reading->err = ERR_DAMAGED;
            return;
        }
        is_full = out.pos == out.size;
        reading->text.size += out.pos;
        lines_pass(reading, from);
    }
}

static void pieces_decrypt(struct reading *reading, const struct backup_label *label)
{
    crypto_secretstream_xchacha20poly1305_state cipher;
    uint8_t header[CIPHER_HEADER_SIZE] = {0}, encrypted[PIECE + PIECE_TAG], piece[PIECE], tag = 0;
    size_t size;

    (void)bytes_read(reading, header, sizeof header, label->lines_size);
    (void)crypto_secretstream_xchacha20poly1305_init_pull(&cipher, header, label->key.data);
    while ((size = bytes_read(reading, encrypted, sizeof encrypted, label->lines_size))) {
        if (crypto_secretstream_xchacha20poly1305_pull(&cipher, piece, NULL, &tag, encrypted, size,
                                                       NULL, 0))
            reading->err = ERR_DAMAGED;
        else
            piece_decompress(reading, slice_of(piece, size - PIECE_TAG));
    }
    if (!reading->err && tag != piece_tag(true))
        reading->err = ERR_DAMAGED;
    sodium_memzero(&cipher, sizeof cipher);
}

static void pieces_read(struct reading *reading, const struct backup_label *label)
{
    uint8_t piece[PIECE];
    size_t size;

    if (label->key.size)
        pieces_decrypt(reading, label);
    while ((size = bytes_read(reading, piece, sizeof piece, label->lines_size)))
        piece_decompress(reading, slice_of(piece, size));
    while (bytes_read(reading, piece, sizeof piece, label->size - CHECKSUM_SIZE))
        continue; // the checksum also covers the label
    if (!reading->err && backup_stream_read(&reading->stream, piece, CHECKSUM_SIZE) &&
        (reading->text.size || bytes_u64(piece) != XXH3_64bits_digest(reading->checksum)))
        reading->err = ERR_DAMAGED;
}

int backup_file_read(struct backup_store *store, const char *name, const struct backup_label *label,
                     backup_line_take *take, void *data)
{
    struct reading reading = {
        .take = take, .data = data, .zstd = ZSTD_createDCtx(), .checksum = XXH3_createState()};
    int err;

    check(reading.zstd && reading.checksum && XXH3_64bits_reset(reading.checksum) == XXH_OK);
    backup_stream_open(&reading.stream, store, name, 0);
    pieces_read(&reading, label);
    err = backup_stream_close(&reading.stream, store);
    (void)ZSTD_freeDCtx(reading.zstd);
    (void)XXH3_freeState(reading.checksum);
    buffer_done(&reading.text);
    if (err)
        return err;
    return reading.err == ERR_DAMAGED ? corruption(store) : reading.err;
}
