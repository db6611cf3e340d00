// A process can have several copies of this package. Next.js bundles one for its routes and one for
// instrumentation.js, and a child process always has two.

/**
 * Makes `instanceof` accept the instances of every copy. The keys identify the classes, because a
 * minifier changes their names.
 * @internal
 */
export function shareAcrossCopies(classes: Record<string, { prototype: object }>): void {
  for (const [name, shared] of Object.entries(classes)) {
    const mark = Symbol.for(`holdfast.class.${name}`);
    Object.defineProperty(shared.prototype, mark, { value: true });
    Object.defineProperty(shared, Symbol.hasInstance, {
      value(this: unknown, value: unknown): boolean {
        // A user's subclass inherits this method, but must match only its own instances.
        if (this !== shared) return Function.prototype[Symbol.hasInstance].call(this, value);
        return typeof value === 'object' && value !== null && mark in value;
      },
    });
  }
}
