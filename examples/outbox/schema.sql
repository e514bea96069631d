-- The application inserts JSON here. With AUTOINCREMENT, ids keep growing after sent rows are deleted.
CREATE TABLE outbox (id INTEGER PRIMARY KEY AUTOINCREMENT, event TEXT NOT NULL CHECK (json_valid(event)));

-- One row: the text of the session, and the id of the last event that was sent.
CREATE TABLE relay (session TEXT, sent INTEGER NOT NULL);
INSERT INTO relay VALUES (NULL, 0);
