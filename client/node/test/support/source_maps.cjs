// Stands in for source-map-support, which prints every frame without V8's `async` marks.

module.exports.install = () => {
  Error.prepareStackTrace = (error, frames) =>
    [error, ...frames.map((frame) => `    at ${frame.getFunctionName()}`)].join('\n');
};
