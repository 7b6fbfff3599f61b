// SPDX-License-Identifier: Apache-2.0

/// The tables, as a migration from each format to the next.
enum Schema {
    /// `PRAGMA application_id` of a journal: "ping".
    static let applicationID: Int64 = 0x7069_6e67
    /// The version that this program writes (`PRAGMA user_version`).
    static var version: Int { steps.count }

    private static let steps: [String] = [
        """
        CREATE TABLE state (
            id INTEGER PRIMARY KEY CHECK (id = 1),
            identity INTEGER NOT NULL, time INTEGER NOT NULL, wall INTEGER NOT NULL,
            inbox_first INTEGER NOT NULL, inbox_next INTEGER NOT NULL,
            inbox_oldest INTEGER NOT NULL,
            inbox_messages INTEGER NOT NULL, inbox_bytes INTEGER NOT NULL,
            outbox_next INTEGER NOT NULL, outbox_messages INTEGER NOT NULL,
            outbox_bytes INTEGER NOT NULL, outbox_fates INTEGER NOT NULL,
            key_next INTEGER NOT NULL, keys INTEGER NOT NULL, answer_bytes INTEGER NOT NULL,
            dead_letter_next INTEGER NOT NULL, dead_letters INTEGER NOT NULL,
            dead_letter_bytes INTEGER NOT NULL, streams INTEGER NOT NULL, members INTEGER NOT NULL
        ) STRICT;
        CREATE TABLE inbox (
            sequence INTEGER PRIMARY KEY, size INTEGER NOT NULL, received INTEGER NOT NULL,
            sender BLOB, carrier BLOB NOT NULL, payload BLOB NOT NULL
        ) STRICT;
        CREATE TABLE stream (
            peer BLOB NOT NULL, stream BLOB NOT NULL, highest INTEGER NOT NULL,
            heard INTEGER NOT NULL,
            PRIMARY KEY (peer, stream)
        ) STRICT, WITHOUT ROWID;
        CREATE INDEX stream_heard ON stream (heard);
        CREATE TABLE consumer (
            id INTEGER PRIMARY KEY, name BLOB NOT NULL UNIQUE, next INTEGER NOT NULL,
            leases INTEGER NOT NULL
        ) STRICT;
        CREATE TABLE lease (
            consumer INTEGER NOT NULL, sequence INTEGER NOT NULL, ends INTEGER NOT NULL,
            attempt INTEGER NOT NULL,
            PRIMARY KEY (consumer, sequence)
        ) STRICT, WITHOUT ROWID;
        CREATE INDEX lease_ends ON lease (consumer, ends);
        CREATE TABLE dead_letter (
            number INTEGER PRIMARY KEY, size INTEGER NOT NULL, consumer BLOB NOT NULL,
            sequence INTEGER NOT NULL, attempts INTEGER NOT NULL, received INTEGER NOT NULL,
            sender BLOB, carrier BLOB NOT NULL, payload BLOB NOT NULL
        ) STRICT;
        CREATE TABLE outbox (
            number INTEGER PRIMARY KEY, size INTEGER NOT NULL, recipient BLOB NOT NULL,
            message BLOB NOT NULL, ends INTEGER NOT NULL, attempts INTEGER NOT NULL,
            due INTEGER NOT NULL, fate INTEGER NOT NULL, bytes INTEGER NOT NULL,
            payload BLOB NOT NULL
        ) STRICT;
        CREATE INDEX outbox_recipient ON outbox (recipient, number) WHERE fate = 0;
        CREATE INDEX outbox_message ON outbox (message, number);
        CREATE INDEX outbox_ends ON outbox (ends) WHERE fate = 0;
        CREATE INDEX outbox_fate ON outbox (number) WHERE fate <> 0;
        CREATE TABLE idempotency (
            name BLOB NOT NULL UNIQUE, number INTEGER PRIMARY KEY, digest BLOB NOT NULL,
            claimed INTEGER NOT NULL, run INTEGER NOT NULL, status INTEGER, size INTEGER NOT NULL,
            type BLOB, answer BLOB
        ) STRICT;
        CREATE TABLE member (
            name BLOB PRIMARY KEY, address BLOB NOT NULL, seen INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        CREATE INDEX member_seen ON member (seen);
        CREATE TABLE number (
            name BLOB PRIMARY KEY, next INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        """,
        // Gives transient messages a room of their own, and has counters instead of counted rows.
        // The messages of format 1 have no gaps between their numbers, and any may be durable.
        """
        CREATE TABLE ping (
            sequence INTEGER PRIMARY KEY, size INTEGER NOT NULL, received INTEGER NOT NULL,
            sender BLOB, carrier BLOB NOT NULL, payload BLOB NOT NULL
        ) STRICT;
        ALTER TABLE state ADD COLUMN inbox_received INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN inbox_newest INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN inbox_deleted INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN ping_messages INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN ping_bytes INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN ping_received INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN ping_oldest INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN ping_newest INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN ping_deleted INTEGER NOT NULL DEFAULT 0;
        UPDATE state SET inbox_deleted = inbox_oldest - 1;
        UPDATE state SET
            (inbox_messages, inbox_received, inbox_bytes, inbox_oldest, inbox_newest) =
            (SELECT count(*), inbox_deleted + 1 - inbox_first + count(*), ifnull(sum(size), 0),
                ifnull(min(sequence), 0), ifnull(max(sequence), inbox_deleted) FROM inbox);
        ALTER TABLE consumer ADD COLUMN messages INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE consumer ADD COLUMN pings INTEGER;
        UPDATE consumer SET
            messages = (SELECT inbox_received - max(0, inbox_deleted + 1 - next) FROM state)
                - (SELECT count(*) FROM inbox WHERE sequence >= next),
            pings = 0;
        CREATE INDEX dead_letter_consumer ON dead_letter (consumer, number);
        """,
        // Keeps what has happened to members, and those that died or left.
        """
        CREATE TABLE history (
            number INTEGER PRIMARY KEY, at INTEGER NOT NULL, type BLOB NOT NULL,
            member BLOB NOT NULL, entry BLOB NOT NULL
        ) STRICT;
        CREATE TABLE former_member (
            name BLOB PRIMARY KEY, address BLOB NOT NULL, state BLOB NOT NULL,
            since INTEGER NOT NULL, incarnation INTEGER NOT NULL, metadata BLOB NOT NULL,
            versions BLOB NOT NULL, cause BLOB
        ) STRICT, WITHOUT ROWID;
        """,
        // Keeps what is owed, with topics, in segments and in ranges of leases. Each earlier
        // message is a segment, and each earlier lease a range; later writes review their holds.
        """
        ALTER TABLE inbox ADD COLUMN count INTEGER NOT NULL DEFAULT 1;
        CREATE TABLE segment (
            last INTEGER PRIMARY KEY, first INTEGER NOT NULL, size INTEGER NOT NULL, topic BLOB,
            durable INTEGER NOT NULL, unread INTEGER NOT NULL, hold INTEGER NOT NULL
        ) STRICT;
        INSERT INTO segment SELECT sequence, sequence, size, NULL, 0, 0, 0 FROM inbox;
        CREATE INDEX segment_hold ON segment (hold);
        CREATE INDEX segment_topic ON segment (topic) WHERE topic IS NOT NULL;
        CREATE TABLE unread (
            topic BLOB PRIMARY KEY, messages INTEGER NOT NULL, since INTEGER NOT NULL,
            reached INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        CREATE INDEX unread_since ON unread (since);
        CREATE TABLE deletion (bucket INTEGER PRIMARY KEY, last INTEGER NOT NULL) STRICT;
        ALTER TABLE state ADD COLUMN durable_messages INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN durable_bytes INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN owed_messages INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN owed_bytes INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN unread INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN unread_lost INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN unread_lost_at INTEGER;
        ALTER TABLE state ADD COLUMN former_lost INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN fetched_messages INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN fetched_bytes INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE state ADD COLUMN next_place INTEGER NOT NULL DEFAULT 1;
        ALTER TABLE state ADD COLUMN review_from INTEGER DEFAULT 0;
        ALTER TABLE consumer ADD COLUMN topics BLOB NOT NULL DEFAULT x'';
        ALTER TABLE consumer ADD COLUMN waiting INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE consumer ADD COLUMN lost INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE consumer ADD COLUMN untold INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE consumer ADD COLUMN lost_at INTEGER;
        ALTER TABLE consumer ADD COLUMN idle_since INTEGER NOT NULL DEFAULT 0;
        UPDATE consumer SET
            waiting = (SELECT count(*) FROM segment WHERE last >= next),
            (untold, idle_since) =
                (SELECT max(0, inbox_received - inbox_messages - messages), time FROM state);
        UPDATE consumer SET lost = untold, lost_at = idle_since WHERE untold > 0;
        ALTER TABLE consumer DROP COLUMN messages;
        ALTER TABLE lease ADD COLUMN first INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE lease ADD COLUMN pings INTEGER NOT NULL DEFAULT 0;
        UPDATE lease SET first = sequence, pings = sequence IN (SELECT sequence FROM ping);
        ALTER TABLE dead_letter ADD COLUMN topic BLOB;
        ALTER TABLE outbox ADD COLUMN topic BLOB;
        ALTER TABLE outbox ADD COLUMN posted INTEGER;
        CREATE TABLE recipient (
            name BLOB PRIMARY KEY, messages INTEGER NOT NULL, bytes INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        INSERT INTO recipient
            SELECT recipient, count(*), sum(size) FROM outbox WHERE fate = 0 GROUP BY recipient;
        """,
        // Keeps the registered instances of services, and the drains that outlast a restart.
        """
        CREATE TABLE instance (
            service BLOB NOT NULL, id BLOB NOT NULL, number INTEGER NOT NULL,
            registration BLOB, next_registration BLOB, replacing INTEGER NOT NULL,
            drained INTEGER NOT NULL, replaced_by BLOB,
            PRIMARY KEY (service, id)
        ) STRICT;
        """,
        // Gives marks of events, former identities and choices of recipients their own tables and
        // columns; format 5 has them in the names of `number`. Some journals of format 5 have the
        // first three tables already.
        """
        CREATE TABLE IF NOT EXISTS owner (
            id INTEGER PRIMARY KEY CHECK (id = 1), member BLOB NOT NULL, file_created INTEGER
        ) STRICT;
        CREATE TABLE IF NOT EXISTS bookmark (
            consumer BLOB PRIMARY KEY, topics BLOB NOT NULL, next INTEGER NOT NULL,
            ends INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS takeover (
            id INTEGER PRIMARY KEY CHECK (id = 1), kind BLOB NOT NULL, member BLOB,
            noticed INTEGER NOT NULL, written INTEGER NOT NULL, inbox_next INTEGER NOT NULL,
            inbox INTEGER NOT NULL, outbox INTEGER NOT NULL
        ) STRICT;

        CREATE TABLE event_mark (
            sender BLOB PRIMARY KEY, outbox INTEGER NOT NULL, highest INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        INSERT INTO event_mark SELECT sender, max(outbox), max(highest) FROM (
            SELECT substr(name, 22) AS sender, next AS outbox, NULL AS highest FROM number
                WHERE substr(name, 1, 21) = CAST('events sender outbox ' AS BLOB)
            UNION ALL SELECT substr(name, 23), NULL, next FROM number
                WHERE substr(name, 1, 22) = CAST('events sender highest ' AS BLOB)
        ) GROUP BY sender HAVING count(*) = 2;

        CREATE TABLE outbox_identity (ends INTEGER PRIMARY KEY, identity INTEGER NOT NULL) STRICT;
        WITH RECURSIVE hexadecimal (digits, value, identity) AS (
            SELECT CAST(substr(name, 15) AS TEXT), 0, next FROM number
                WHERE substr(name, 1, 14) = CAST('outbox before ' AS BLOB)
            UNION ALL SELECT substr(digits, 2),
                (value << 4) + instr('123456789abcdef', substr(digits, 1, 1)), identity
                FROM hexadecimal WHERE digits <> ''
        ) INSERT INTO outbox_identity SELECT value, identity FROM hexadecimal WHERE digits = '';

        ALTER TABLE outbox ADD COLUMN choice BLOB;
        UPDATE outbox SET choice = substr(n.name, 32) FROM number AS n
            WHERE substr(n.name, 1, 15) = CAST('outbox follows ' AS BLOB)
            AND outbox.number = n.next AND +fate = 0;
        CREATE INDEX outbox_choice ON outbox (number) WHERE choice IS NOT NULL;
        ALTER TABLE recipient ADD COLUMN following_messages INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE recipient ADD COLUMN following_bytes INTEGER NOT NULL DEFAULT 0;
        UPDATE recipient SET following_messages = f.messages, following_bytes = f.bytes FROM (
            SELECT recipient AS name, count(*) AS messages, sum(size) AS bytes FROM outbox
            WHERE choice IS NOT NULL GROUP BY recipient
        ) AS f WHERE f.name = recipient.name;
        DELETE FROM number WHERE substr(name, 1, 14) IN (
            CAST('events sender ' AS BLOB), CAST('outbox before ' AS BLOB),
            CAST('outbox follows' AS BLOB)
        );

        ALTER TABLE ping RENAME TO transient;
        ALTER TABLE state RENAME COLUMN ping_messages TO transient_messages;
        ALTER TABLE state RENAME COLUMN ping_bytes TO transient_bytes;
        ALTER TABLE state RENAME COLUMN ping_received TO transient_received;
        ALTER TABLE state RENAME COLUMN ping_oldest TO transient_oldest;
        ALTER TABLE state RENAME COLUMN ping_newest TO transient_newest;
        ALTER TABLE state RENAME COLUMN ping_deleted TO transient_deleted;
        ALTER TABLE consumer RENAME COLUMN pings TO transient;
        ALTER TABLE lease RENAME COLUMN pings TO transient;
        """ + JobSchema.tables,
        // Gives jobs checksums, attributes and histories, and queues settings.
        JobSchema.contentColumns,
        // Gives messages checksums, which earlier ones lack. Records of jobs get further fields.
        """
        ALTER TABLE inbox ADD COLUMN checksums BLOB NOT NULL DEFAULT x'';
        ALTER TABLE dead_letter ADD COLUMN checksum INTEGER NOT NULL DEFAULT -1;
        ALTER TABLE outbox ADD COLUMN checksum INTEGER NOT NULL DEFAULT -1;
        """,
        // Lets one row stand for a series of jobs.
        JobSchema.seriesColumns,
        // Ties checksums to their rows, and gives one to each other table with long values.
        Seal.columns,
        // Appends single jobs with a key.
        JobSchema.appendedTables,
    ]

    /// Brings the tables to this program's version, in the caller's transaction.
    ///
    /// - `fresh`: the state of a new journal.
    static func migrate(
        _ connection: Connection,
        from version: Int,
        fresh: JournalState
    ) throws(StorageFailure) {
        guard version < steps.count else { return }
        for step in steps[max(0, version)...] { try connection.runAll(step) }
        if version == 0 { try fresh.save(connection) }
        try connection.runAll("PRAGMA application_id = \(applicationID)")
        try connection.runAll("PRAGMA user_version = \(steps.count)")
    }
}
