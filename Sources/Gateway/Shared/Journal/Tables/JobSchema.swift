// SPDX-License-Identifier: Apache-2.0

/// The tables of the job queues; `JobStorage` reads and writes their rows.
enum JobSchema {
    /// Part of format 6.
    static let tables: String = """
        CREATE TABLE job (
            id BLOB PRIMARY KEY, queue BLOB NOT NULL, primary_member BLOB NOT NULL,
            state INTEGER NOT NULL, due INTEGER, review INTEGER, record BLOB NOT NULL,
            size INTEGER NOT NULL, payload_number INTEGER, payload BLOB
        ) STRICT, WITHOUT ROWID;
        CREATE INDEX job_due ON job (queue, primary_member, due, state) WHERE due IS NOT NULL;
        CREATE INDEX job_dead ON job (queue) WHERE state = 2 AND review IS NULL;
        CREATE INDEX job_review ON job (review) WHERE review IS NOT NULL;
        CREATE TABLE job_payload (number INTEGER PRIMARY KEY, payload BLOB NOT NULL) STRICT;
        """
    /// Format 7: a job's attributes follow its payload, and a job of format 6 has no checksum.
    static let contentColumns: String = """
        ALTER TABLE job ADD COLUMN checksum INTEGER NOT NULL DEFAULT -1;
        ALTER TABLE job ADD COLUMN attribute_bytes INTEGER NOT NULL DEFAULT 0;
        """
    /// Format 9: a row may stand for several jobs, whose contents are in a `ContentBundle`.
    static let seriesColumns: String = """
        ALTER TABLE job ADD COLUMN jobs INTEGER NOT NULL DEFAULT 1;
        ALTER TABLE job ADD COLUMN bundle_offset INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE job ADD COLUMN bundle_jobs INTEGER NOT NULL DEFAULT 0;
        DROP INDEX job_due;
        CREATE INDEX job_due ON job (queue, primary_member, due, state, id, jobs)
            WHERE due IS NOT NULL;
        """
    /// Format 11: single jobs with a key are appended.
    ///
    /// Earlier keys stay in `job` until they end.
    static let appendedTables: String = """
        CREATE TABLE job_log (number INTEGER PRIMARY KEY, changes BLOB NOT NULL) STRICT;
        CREATE TABLE job_key (
            review INTEGER NOT NULL, id BLOB NOT NULL, record BLOB NOT NULL,
            PRIMARY KEY (review, id)
        ) STRICT, WITHOUT ROWID;
        """
}
