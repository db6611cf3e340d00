CREATE TABLE IF NOT EXISTS users (name text);
