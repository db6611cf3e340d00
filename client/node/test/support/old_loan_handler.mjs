// Skips the patch of the loans in doubt_test.mjs, in a child process.

export default () => 'unchecked';
