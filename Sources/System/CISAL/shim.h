// SPDX-License-Identifier: Apache-2.0
//
// The gzip encoder of ISA-L. Swift cannot reach the fields of a struct with arrays as large as its.

#pragma once

#include <isa-l/igzip_lib.h>
#include <stdbool.h>

enum { CISAL_ENCODER_BYTES = sizeof(struct isal_zstream) + ISAL_DEF_LVL3_DEFAULT };

enum cisal_flush { CISAL_MORE, CISAL_SYNC, CISAL_FINISH };

/// Begins a stream in memory of CISAL_ENCODER_BYTES, whatever that has held before.
static inline void cisal_begin(void *encoder) {
    struct isal_zstream *stream = encoder;
    isal_deflate_init(stream);
    stream->gzip_flag = IGZIP_GZIP;
    stream->level = 3;
    stream->level_buf = (uint8_t *)(stream + 1);
    stream->level_buf_size = ISAL_DEF_LVL3_DEFAULT;
}

/// Gives the stream its next content, which must stay until `cisal_take` has left room.
static inline void cisal_give(void *encoder, const uint8_t *content, uint32_t count,
                              enum cisal_flush flush) {
    struct isal_zstream *stream = encoder;
    stream->next_in = (uint8_t *)content;
    stream->avail_in = count;
    stream->flush = flush == CISAL_SYNC ? SYNC_FLUSH : NO_FLUSH;
    stream->end_of_stream = flush == CISAL_FINISH;
}

/// Writes compressed bytes, and returns their number; if that is `room`, more may follow.
static inline long cisal_take(void *encoder, uint8_t *output, uint32_t room) {
    struct isal_zstream *stream = encoder;
    stream->next_out = output;
    stream->avail_out = room;
    isal_deflate(stream);
    return room - stream->avail_out;
}
