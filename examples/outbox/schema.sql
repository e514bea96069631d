-- The application inserts JSON here. With AUTOINCREMENT, ids keep growing after sent rows are deleted.
-- An event that is too long for the list would stop the relay.
CREATE TABLE outbox (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    event TEXT NOT NULL CHECK (json_valid(event) AND length(CAST(event AS BLOB)) <= 16000)
);

-- One row: the text of the session, the id of the last event that was sent, and a random name.
-- Each event in the list has that name, because other outboxes use the same ids.
CREATE TABLE relay (session TEXT, sent INTEGER NOT NULL, source TEXT NOT NULL);
INSERT INTO relay VALUES (NULL, 0, lower(hex(randomblob(8))));
